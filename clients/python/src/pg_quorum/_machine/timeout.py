"""A timeout that grows on a slow link or with a busy server, and shrinks again."""


class Timeout:
    """Stays between a minimum and a maximum.  Each expiry adds `growth` percent."""

    def __init__(self, minimum: int, maximum: int, growth: int) -> None:
        assert minimum <= maximum
        self.minimum = minimum
        self.maximum = maximum
        self.growth = growth
        self.duration = minimum

    def note_success(self, elapsed: int) -> None:
        """Allow twice the time that this attempt has needed.  A longer timeout decays slowly."""
        self._set(max(self.duration * 9 // 10, elapsed * 2))

    def note_expiry(self, allowed: int) -> None:
        """Allow the next attempt more time than this one had."""
        self._set(max(self.duration, allowed + allowed * self.growth // 100))

    def _set(self, duration: int) -> None:
        self.duration = min(max(duration, self.minimum), self.maximum)
