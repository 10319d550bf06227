-- audit, blame, revision_at, diff and revert
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
RESET client_min_messages;

SELECT quorum.put('app/color', 'blue');
SELECT quorum.put('app/size', 'large');
SELECT clock_timestamp() AS good \gset
SELECT quorum.put('app/color', 'red');
SELECT quorum.delete('app/size');
SELECT quorum.put('app/new', 'x');
SELECT quorum.put('app/alive', 'x', lease => quorum.lease_grant(3600, 1));
SELECT quorum.put('other', 'x');

SELECT type, key, value, author = current_user AS is_mine, changed_at > :'good' AS is_later
FROM quorum.audit('app/', prefix => true);
SELECT key, value, author = current_user AS is_mine
FROM quorum.blame('app/', prefix => true, revision => quorum.revision_at(:'good'), max_rows => 1);

SELECT * FROM quorum.diff('app/', quorum.revision_at(:'good'));
SELECT quorum.revert('app/', quorum.revision_at(:'good')) AS reverted \gset
SELECT key, value, mod_revision, replace(author, current_user, 'me') AS author
FROM quorum.blame('', prefix => true);

-- the revert can be undone
SELECT quorum.revert('app/', :reverted - 1);
SELECT key, value FROM quorum.range('app/', prefix => true);

-- the state of a cursor, in which a NULL value leaves its key alone
DECLARE saved SCROLL CURSOR WITH HOLD FOR
VALUES ('app/color'::bytea, NULL), ('app/\377', '\x00'::bytea);
SELECT * FROM quorum.diff('app/'::bytea, source => 'saved');
SELECT quorum.revert('app/', source => 'saved');
SELECT key, value FROM quorum.range('app/'::bytea, prefix => true);
CLOSE saved;
