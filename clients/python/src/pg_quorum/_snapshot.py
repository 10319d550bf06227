"""The immutable mapping in which a configuration is handed to the application.

Each change of a configuration makes a new snapshot, which must be cheap even if there are many keys.  So the keys
are in a hash trie of two levels: a root of branches, each a list of leaves, each a dict.  A changed copy has its
own root, and copies only the branches and leaves that it changes.
"""

from collections.abc import Iterator, Mapping
from typing import Any

FANOUT = 64

Leaf = dict[str, str]
Branch = list[Leaf]

# All snapshots share these, so they are never changed.
EMPTY_BRANCH: Branch = [{}] * FANOUT
EMPTY_ROOT: list[Branch] = [EMPTY_BRANCH] * FANOUT


def _path_of(key: str) -> tuple[int, int]:
    """Return the index of a key's branch in the root, and that of its leaf in the branch."""
    return divmod(hash(key) % (FANOUT * FANOUT), FANOUT)


class Snapshot(Mapping[str, str]):
    """The keys below a prefix, without the prefix, at one `revision`.  It iterates in the order of the keys."""

    def __init__(self, values: Mapping[str, str], revision: int) -> None:
        self.revision = revision
        self._root = EMPTY_ROOT
        self._length = 0
        self._sorted_keys: list[str] | None = None  # made by the first iteration
        self._apply(values)

    def _with(self, changes: Mapping[str, str | None], revision: int) -> "Snapshot":
        """Return a copy with these changes, in which None deletes a key."""
        copy = Snapshot({}, revision)
        copy._root = self._root
        copy._length = self._length
        copy._apply(changes)
        return copy

    def _apply(self, changes: Mapping[str, str | None]) -> None:
        """Change a snapshot that nobody has seen yet, and copy each node that it shares before writing to that."""
        assert self._sorted_keys is None
        shared_root = self._root
        root = shared_root.copy()
        for key, value in changes.items():
            branch_index, leaf_index = _path_of(key)
            shared_branch = shared_root[branch_index]
            if root[branch_index] is shared_branch:
                root[branch_index] = shared_branch.copy()
            branch = root[branch_index]
            if branch[leaf_index] is shared_branch[leaf_index]:
                branch[leaf_index] = branch[leaf_index].copy()
            leaf = branch[leaf_index]

            length_before = len(leaf)
            if value is None:
                leaf.pop(key, None)
            else:
                leaf[key] = value
            self._length += len(leaf) - length_before
        self._root = root

    def __getitem__(self, key: str) -> str:
        branch_index, leaf_index = _path_of(key)
        return self._root[branch_index][leaf_index][key]

    def __iter__(self) -> Iterator[str]:
        if self._sorted_keys is None:
            keys: list[str] = []
            for branch in self._root:
                if branch is not EMPTY_BRANCH:
                    for leaf in branch:
                        keys.extend(leaf)
            self._sorted_keys = sorted(keys)
        return iter(self._sorted_keys)

    def __len__(self) -> int:
        return self._length

    def __eq__(self, other: object) -> bool:
        """Compare the keys and values, but not the revision."""
        if isinstance(other, Snapshot):
            # This is fast: lists do not look into the elements that they share.
            return self._root == other._root
        return super().__eq__(other)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle the keys and values, and not the trie: another process has other hashes."""
        return Snapshot, (dict(self), self.revision)

    def __repr__(self) -> str:
        return f"Snapshot({dict(self)!r}, revision={self.revision})"
