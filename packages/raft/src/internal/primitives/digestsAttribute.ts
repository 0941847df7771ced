/**
 * The peer metadata attribute that holds the digests of a node's commands. The handshake omits it if the node's
 * capabilities need the space, because peer metadata is limited to 4 KiB.
 */
export const digestsAttribute = "effect-raft/digests"
