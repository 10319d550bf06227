"""An immutable mapping whose changed copies share nearly all of its memory."""

from collections.abc import Iterator, Mapping
from typing import Any

WIDTH = 64
Branch = list[dict[str, str]]
EMPTY: list[Branch] = [[{}] * WIDTH] * WIDTH


class Snapshot(Mapping[str, str]):
    """The keys below a prefix, without the prefix, at one revision."""

    def __init__(self, values: Mapping[str, str], revision: int) -> None:
        self.revision = revision
        self._root, self._length = EMPTY, 0  # a hash trie of fixed depth
        self._keys: list[str] | None = None
        self._apply(values)

    def _with(self, changes: Mapping[str, str | None], revision: int) -> "Snapshot":
        """None deletes a key."""
        copy = Snapshot({}, revision)
        copy._root, copy._length = self._root, self._length
        copy._apply(changes)
        return copy

    def _apply(self, changes: Mapping[str, str | None]) -> None:
        shared, root = self._root, self._root.copy()
        for key, value in changes.items():
            i, j = divmod(hash(key) % (WIDTH * WIDTH), WIDTH)
            if root[i] is shared[i]:
                root[i] = root[i].copy()
            if root[i][j] is shared[i][j]:
                root[i][j] = root[i][j].copy()
            leaf = root[i][j]
            self._length += (value is not None) - (key in leaf)
            if value is None:
                leaf.pop(key, None)
            else:
                leaf[key] = value
        self._root = root

    def __getitem__(self, key: str) -> str:
        i, j = divmod(hash(key) % (WIDTH * WIDTH), WIDTH)
        return self._root[i][j][key]

    def __iter__(self) -> Iterator[str]:
        if self._keys is None:
            branches = (branch for branch in self._root if branch is not EMPTY[0])
            self._keys = sorted(key for branch in branches for leaf in branch for key in leaf)
        return iter(self._keys)

    def __len__(self) -> int:
        return self._length

    def __eq__(self, other: object) -> bool:
        # Lists do not look into the elements that they share.
        return self._root == other._root if isinstance(other, Snapshot) else super().__eq__(other)

    def __reduce__(self) -> tuple[Any, ...]:
        """Another process has other hashes."""
        return Snapshot, (dict(self), self.revision)

    def __repr__(self) -> str:
        return f"Snapshot({dict(self)!r}, revision={self.revision})"
