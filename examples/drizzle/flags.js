// Sets a flag and records that, in one transaction.  The server comes from PGHOST, PGDATABASE and so on.
import { asc, like, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgSchema, pgTable, text } from 'drizzle-orm/pg-core';
import pg from 'pg';

const keys = pgSchema('quorum').table('keys', {
    key: text().primaryKey(),
    value: text().notNull(),
});
const flagChange = pgTable('flag_change', { name: text().notNull() });

const [name = 'beta', value = 'on'] = process.argv.slice(2);
const key = `flags/${name}`;
const db = drizzle(new pg.Pool());

await db.execute(sql`CREATE TABLE IF NOT EXISTS flag_change (name text NOT NULL)`);
await db.transaction(async (tx) => {
    await tx.insert(flagChange).values({ name });
    await tx
        .insert(keys)
        .values({ key, value })
        .onConflictDoUpdate({ target: keys.key, set: { value } });
});

for (const flag of await db
    .select()
    .from(keys)
    .where(like(keys.key, 'flags/%'))
    .orderBy(asc(keys.key)))
    console.log(`${flag.key} = ${flag.value}`);
await db.$client.end();
