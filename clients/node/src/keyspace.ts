// The prefix and the cluster in which the names of a client are keys. clients/README.md has the rules.

import { QuorumError } from './errors';
import type { Reply } from './protocol';

/** How poll names a cluster, and how the fallback does */
const CLUSTER_FIELDS = ['cluster', 'cluster_id'] as const;
export type Cluster = Pick<Reply, (typeof CLUSTER_FIELDS)[number]>;

export class Keyspace {
    /** Undefined before the first reply */
    prefix?: string;
    cluster: Cluster = {};

    constructor(private readonly warn: (error: Error) => void) {}

    answered(sent: Cluster, reply: Reply, prefix: string): void {
        this.prefix ??= prefix;
        for (const field of CLUSTER_FIELDS) {
            // A server that has accepted the client's cluster is in that one, or was recovered from it.
            if (reply[field] && (!this.cluster[field] || this.cluster[field] === sent[field]))
                this.cluster[field] = reply[field];
        }
    }

    forgetCluster(): void {
        this.warn(
            new QuorumError(
                'all given servers are in another cluster now, with which the client goes on',
            ),
        );
        this.cluster = {};
    }
}
