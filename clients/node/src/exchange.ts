// One request and its response on an open connection, within the client's keyspace.

import type { ClientBase } from 'pg';
import { isPollUnavailable } from './errors';
import type { Keyspace } from './keyspace';
import type { PollResponse } from './protocol';
import { checkPrefix, type ResultRow, runFallback, runPoll } from './statement';

export class Exchange {
    /** Whether the last response came from the fallback script */
    private needsFallback = false;

    constructor(private readonly keyspace: Keyspace) {}

    /**
     * Sends a request, and returns its response. `learnedCluster` is the cluster that a learned
     * member must be in. Throws the driver's errors.
     */
    async run(client: ClientBase, fields: object, learnedCluster?: string): Promise<PollResponse> {
        const clusterFields = { cluster: learnedCluster, ...this.keyspace.cluster };
        const requestJson = JSON.stringify({
            ...fields,
            ...clusterFields,
            learned: learnedCluster ? true : undefined, // for the fallback script
            checks_prefix: true,
        });

        const isTxn = 'txn' in fields || 'write' in fields;
        const [responseJson, sessionPrefix] = await this.runStatement(client, requestJson, isTxn);
        checkPrefix(sessionPrefix, this.keyspace.prefix);
        const response = JSON.parse(responseJson) as PollResponse;

        this.keyspace.recordResponse(clusterFields, response, sessionPrefix);
        this.needsFallback = response.fallback ?? false;
        return response;
    }

    /** Uses quorum.poll(), or the fallback script where that function is missing or denied. */
    private async runStatement(
        client: ClientBase,
        requestJson: string,
        isTxn: boolean,
    ): Promise<ResultRow> {
        const { prefix } = this.keyspace;
        // The script would put the values of a transaction into a text that the server may log.
        if (isTxn) return await runPoll(client, requestJson, prefix);

        if (!this.needsFallback) {
            try {
                return await runPoll(client, requestJson, prefix);
            } catch (error) {
                if (!isPollUnavailable(error)) throw error;
            }
        }
        return await runFallback(client, requestJson, prefix);
    }
}
