"""Random choices that are the same in each language, so that traces can be replayed."""

MODULUS = 2**31 - 1
MULTIPLIER = 48271


class Dice:
    """A multiplicative congruential generator.  Its products fit into a JavaScript number."""

    def __init__(self, seed: int) -> None:
        self.state = seed % (MODULUS - 1) + 1

    def below(self, bound: int) -> int:
        """Return a number from zero to one less than the bound."""
        self.state = self.state * MULTIPLIER % MODULUS
        return self.state % bound
