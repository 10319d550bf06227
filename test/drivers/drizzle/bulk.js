// Drizzle's bulk changes with joins and limits, for t/clients/bulk_changes.pl.
import { and, desc, eq, inArray, notExists, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable, text } from 'drizzle-orm/pg-core';

const keys = pgTable('keys', { key: text().primaryKey(), value: text().notNull() });
const owner = pgTable('owner', { key: text(), team: text() });

/** @param {import('drizzle-orm/node-postgres').NodePgDatabase} tx */
async function change(tx) {
    const owned = eq(owner.key, keys.key);
    const blue = tx
        .select({ key: keys.key })
        .from(keys)
        .innerJoin(owner, owned)
        .where(eq(owner.team, 'blue'));
    const last = tx.select({ key: keys.key }).from(keys).orderBy(desc(keys.key)).limit(1);
    const batch = tx
        .select({ id: sql`ctid` })
        .from(keys)
        .orderBy(desc(keys.key))
        .limit(1);
    const statements = [
        tx
            .update(keys)
            .set({ value: owner.team })
            .from(owner)
            .where(and(owned, eq(owner.team, 'red'))),
        tx
            .update(keys)
            .set({ value: 'free' })
            .where(notExists(tx.select().from(owner).where(owned))),
        tx.delete(keys).where(inArray(keys.key, blue)),
        tx.delete(keys).where(inArray(keys.key, last.for('update', { skipLocked: true }))),
        tx.delete(keys).where(inArray(sql`ctid`, batch)),
        tx
            .insert(keys)
            .values([
                { key: 'a', value: 'x' },
                { key: 'z', value: 'y' },
            ])
            .onConflictDoUpdate({ target: keys.key, set: { value: sql`excluded.value` } }),
    ];
    for (const statement of statements) console.log((await statement).rowCount);
}

for (const url of process.argv.slice(2)) {
    const db = drizzle(url);
    await db.transaction(change);
    await db.$client.end();
    console.log('done');
}
