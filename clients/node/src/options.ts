// Checks for options that a call does not have. Without TypeScript, nothing else would notice a
// misspelt one.

/** The warnings that this process has emitted */
const emittedWarnings = new Set<string>();

/** Returns a message about the first thing that is wrong with the options, or undefined. */
function findProblem(call: string, options: unknown, known: string[]): string | undefined {
    if (options === undefined) return undefined;
    if (typeof options !== 'object' || options === null) {
        return `the options of ${call}() must be an object`;
    }
    for (const [name, value] of Object.entries(options)) {
        if (value !== undefined && !known.includes(name)) {
            return `${call}() has no option "${name}", only ${known.join(', ')}`;
        }
    }
    return undefined;
}

/** Throws a TypeError if the options of this call are no object, or have one that is not known. */
export function refuseUnknown<T>(
    call: string,
    options: T | undefined,
    ...known: (keyof T & string)[]
): void {
    const problem = findProblem(call, options, known);
    if (problem) throw new TypeError(problem);
}

/**
 * Is like refuseUnknown(), but only emits a warning, once in a process. It is for calls that have
 * ignored unknown options in a release, so that programs written for it keep working.
 */
export function warnOfUnknown<T>(
    call: string,
    options: T | undefined,
    ...known: (keyof T & string)[]
): void {
    const problem = findProblem(call, options, known);
    if (problem && !emittedWarnings.has(problem)) {
        emittedWarnings.add(problem);
        process.emitWarning(`pg-quorum: ${problem}`);
    }
}
