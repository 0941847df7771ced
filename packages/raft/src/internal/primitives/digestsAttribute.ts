/**
 * The attribute that holds the digests of a node's commands. The handshake omits it if it leaves no space for the
 * node's capabilities.
 */
export const digestsAttribute = "effect-raft/digests"
