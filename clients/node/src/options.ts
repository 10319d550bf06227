// Options that a call does not have. Without TypeScript, nothing else would notice them.

const warned = new Set<string>();

function flawOf(call: string, options: unknown = {}, known: string[]): string | undefined {
    if (typeof options !== 'object' || options === null)
        return `the options of ${call}() must be an object`;
    const unknown = Object.entries(options).find(
        ([name, value]) => value !== undefined && !known.includes(name),
    );
    return unknown && `${call}() has no option "${unknown[0]}", only ${known.join(', ')}`;
}

export function refuseUnknown<T>(
    call: string,
    options: T | undefined,
    ...known: (keyof T & string)[]
): void {
    const flaw = flawOf(call, options, known);
    if (flaw) throw new TypeError(flaw);
}

/** For the calls that have ignored them in a release */
export function warnOfUnknown<T>(
    call: string,
    options: T | undefined,
    ...known: (keyof T & string)[]
): void {
    const flaw = flawOf(call, options, known);
    if (flaw && !warned.has(flaw)) {
        warned.add(flaw);
        process.emitWarning(`pg-quorum: ${flaw}`);
    }
}
