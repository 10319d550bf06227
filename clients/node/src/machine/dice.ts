// Random choices that are the same in each language, so that traces can be replayed.

const MODULUS = 2 ** 31 - 1;
const MULTIPLIER = 48271;

/** A multiplicative congruential generator. Its products fit into a number. */
export class Dice {
    private state: number;

    constructor(seed: number) {
        this.state = (seed % (MODULUS - 1)) + 1;
    }

    /** Returns a number from zero to one less than the bound. */
    below(bound: number): number {
        this.state = (this.state * MULTIPLIER) % MODULUS;
        return this.state % bound;
    }
}
