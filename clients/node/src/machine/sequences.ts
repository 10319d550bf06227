// What the rules need of arrays, sets and numbers beyond the standard library.

/** Returns the first of the values with the least rank, or undefined if there are none. */
export function least<T>(values: readonly T[], rank: (value: T) => number): T | undefined {
    let best: T | undefined;
    for (const value of values) {
        if (best === undefined || rank(value) < rank(best)) best = value;
    }
    return best;
}

/** Returns by bisection the first index whose value is past a point, or the length if none is. */
export function bisect<T>(sorted: readonly T[], isPast: (value: T) => boolean): number {
    let low = 0;
    let high = sorted.length;
    while (low < high) {
        const middle = (low + high) >>> 1;
        if (isPast(sorted[middle])) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/** Makes a value the last of a set. */
export function moveToEnd<T>(values: Set<T>, value: T): void {
    values.delete(value);
    values.add(value);
}

/** Divides, and rounds down. */
export function divide(dividend: number, divisor: number): number {
    return Math.floor(dividend / divisor);
}
