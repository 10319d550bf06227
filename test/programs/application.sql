-- What the programs use besides the keys.  Every server has it, also the oracle.

CREATE FUNCTION fail(state text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	RAISE 'as planned' USING ERRCODE = state;
END $$;

CREATE TABLE journal (key text, value text);

-- Each of these tables has a trigger that writes a key, and then refuses the value 'x'.
CREATE TABLE early (LIKE journal);
CREATE TABLE late (LIKE journal);
CREATE TABLE deferred (LIKE journal);

CREATE FUNCTION publish() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quorum.put(NEW.key, NEW.value);
	PERFORM fail('23514') WHERE NEW.value = 'x';
	RETURN NEW;
END $$;

CREATE TRIGGER publish BEFORE INSERT ON early FOR EACH ROW EXECUTE FUNCTION publish();
CREATE TRIGGER publish AFTER INSERT ON late FOR EACH ROW EXECUTE FUNCTION publish();
CREATE CONSTRAINT TRIGGER publish AFTER INSERT ON deferred INITIALLY DEFERRED
FOR EACH ROW EXECUTE FUNCTION publish();

CREATE VIEW all_rows AS TABLE journal UNION ALL TABLE early UNION ALL TABLE late UNION ALL TABLE deferred;

-- Some programs have this as a trigger of quorum.keys.
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO journal VALUES (coalesce(NEW.key, OLD.key), TG_OP);
	PERFORM fail('23514') WHERE NEW.value = '3';
	RETURN NULL;
END $$;

CREATE FUNCTION put_and_catch(kept text, undone text, value text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quorum.put(kept, value);
	BEGIN
		PERFORM quorum.put(undone, 'undone');
		PERFORM fail('23514');
	EXCEPTION WHEN check_violation THEN
		RETURN quorum.get(undone);
	END;
END $$;

CREATE PROCEDURE roll_back_and_put(undone text, kept text, value text) LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quorum.put(undone, 'undone');
	ROLLBACK;
	PERFORM quorum.put(kept, value);
END $$;

-- The planner puts the call in the place of this function.
CREATE FUNCTION inlined_put(key text, value text) RETURNS bigint
RETURN quorum.put(key, value);
