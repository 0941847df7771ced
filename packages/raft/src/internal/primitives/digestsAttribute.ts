/**
 * The attribute that holds the digests of a node's commands. The handshake omits this attribute if the node's
 * capabilities would otherwise not fit.
 */
export const digestsAttribute = "effect-raft/digests"
