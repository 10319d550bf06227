# differences.py - intended differences from the etcd used as reference.
#
# pg_quorum behaves like etcd 3.7.  The reference is that or an older version.
# Each difference has a reason, and applies to as few answers as possible.  It
# exists from version "since" of etcd on, and ends with version "until".  Those
# that etcd 3.7 has too are in docs/etcd/differences.md.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/etcd/differences.py

from compare import Difference, UNIMPLEMENTED, walk

KNOWN = []


def known(name, reason, since=(3, 4), until=(9,)):
    def register(holds):
        KNOWN.append(Difference(name, reason, since, until, holds))
        return holds
    return register


def known_in(version):
    """The differences from this version of etcd, for example (3, 4, 23)"""
    return [known for known in KNOWN if known.since <= version < known.until]


@known('method of a later version', 'AuthStatus was added in etcd 3.5', until=(3, 5))
def _(step, ref, sub):
    return step.name == 'Auth/AuthStatus' and (ref.code == UNIMPLEMENTED or ref.http_status == 404)


@known('another member leads', 'calls go to any member of the subject, but the reference has only one member')
def _(step, ref, sub):
    return step.name == 'Maintenance/MoveLeader' and ref.message == 'etcdserver: bad leader transferee' and \
        sub.message == 'etcdserver: not leader'


@known('errors of Maintenance', 'etcd 3.4 returns internal error texts with code 2; 3.5 returns the errors of the other services',
       until=(3, 5))
def _(step, ref, sub):
    texts = {'auth: user name is empty': (3, 'etcdserver: user name is empty'),
             'auth: permission denied': (7, 'etcdserver: permission denied'),
             'auth: revision in header is old': (3, 'etcdserver: revision of auth store is old'),
             'auth: invalid auth token': (16, 'etcdserver: invalid auth token')}
    return step.name.startswith('Maintenance/') and ref.code == 2 and texts.get(ref.message) == (sub.code, sub.message)


@known('header where etcd has none', 'the Alarm of etcd 3.4 returns no header; that of later versions does', until=(3, 5))
def _(step, ref, sub):
    if step.name != 'Maintenance/Alarm' or ref.code or sub.code:
        return False
    without = type(sub.responses[0]).FromString(sub.responses[0].SerializeToString())
    without.ClearField('header')
    return without == ref.responses[0]


@known('permissions of the role root', 'etcd 3.4 returns what was granted to it; 3.6 returns all keys', until=(3, 6))
def _(step, ref, sub):
    return step.name == 'Auth/RoleGet' and step.request.role == 'root' and ref.code == sub.code == 0 and \
        [(perm.key, perm.range_end) for perm in sub.responses[0].perm] == [(b'', b'\0')]


@known('calls that need a user', 'etcd 3.4 answers these without checking the caller; 3.5 and later require a user',
       until=(3, 5))
def _(step, ref, sub):
    return step.name in ('Cluster/MemberList', 'Lease/LeaseLeases', 'Lease/LeaseKeepAlive', 'Lease/LeaseTimeToLive',
                         'Maintenance/Status', 'Maintenance/Alarm', 'Maintenance/MoveLeader') and \
        (ref.code == 0 or step.name == 'Maintenance/MoveLeader') and \
        (sub.code, sub.message) in ((3, 'etcdserver: user name is empty'), (16, 'etcdserver: invalid auth token'),
                                    (7, 'etcdserver: permission denied'))


@known('authentication with an old token', 'etcd 3.4 checks the token even of a client that asks for a new one', until=(3, 5))
def _(step, ref, sub):
    return step.name == 'Auth/Authenticate' and ref.code == 16 and \
        (sub.code == 0 or sub.message == 'etcdserver: authentication failed, invalid user ID or password')


@known('authentication of a user without password', 'etcd reveals that the user has no password; the subject answers as for a wrong password')
def _(step, ref, sub):
    return step.name == 'Auth/Authenticate' and ref.code == 2 and \
        ref.message == 'auth: authentication failed, password was given for no password user' and \
        (sub.code, sub.message) == (3, 'etcdserver: authentication failed, invalid user ID or password')


def without_leases_of_keys(message):
    """Remove the leases of all keys without a value."""
    message = type(message).FromString(message.SerializeToString())

    def remove(message, field):
        if field.name == 'lease' and not message.value:
            message.ClearField('lease')
    walk(message, remove)
    return message


@known('leases of keys without values', 'etcd 3.7 does not return the lease with keys_only, which is a bug (etcd 22209)',
       since=(3, 7))
def _(step, ref, sub):
    fields = set()
    walk(step.request, lambda message, field: fields.add(field.name))
    return 'keys_only' in fields and ref.code == sub.code == 0 and \
        ref.responses == [without_leases_of_keys(r) for r in sub.responses]


@known('hash made by a compaction', 'etcd remembers the hashes of its last compactions, and returns them for these revisions',
       since=(3, 5))
def _(step, ref, sub):
    return step.name == 'Maintenance/HashKV' and ref.code == 0 and \
        ref.responses[0].compact_revision < step.request.revision and \
        (sub.message == 'etcdserver: mvcc: required revision has been compacted' or
         sub.code == 0 and sub.responses[0].compact_revision == step.request.revision)


@known('hash at the compacted revision', 'etcd 3.4 treats the compacted revision itself as compacted; 3.5 does not',
       until=(3, 5))
def _(step, ref, sub):
    return step.name == 'Maintenance/HashKV' and ref.message == 'etcdserver: mvcc: required revision has been compacted' \
        and sub.code == 0 and sub.responses[0].compact_revision == step.request.revision


@known('HTTP status', 'for some codes the JSON gateway of etcd 3.4 returns other HTTP statuses than that of 3.6, which follows gRPC',
       until=(3, 6))
def _(step, ref, sub):
    later = {8: (503, 429), 9: (412, 400), 10: (409, 409), 13: (500, 500)}
    return step.json and (ref.code, ref.message) == (sub.code, sub.message) and \
        (ref.http_status, sub.http_status) == later.get(ref.code)


@known('first error of a put in a transaction', 'older versions look for the key before the lease', until=(3, 7))
def _(step, ref, sub):
    return step.name == 'KV/Txn' and ref.message == 'etcdserver: key not found' and \
        sub.message == 'etcdserver: requested lease not found'


@known('first error of a transaction', 'etcd 3.4 checks all puts of a transaction before its ranges; 3.7 checks the operations in order',
       until=(3, 7))
def _(step, ref, sub):
    return step.name == 'KV/Txn' and sub.code == 11 and \
        ref.message in ('etcdserver: requested lease not found', 'etcdserver: key not found')
