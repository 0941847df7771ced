/** Mutants of cluster identity, authentication and authorization. */
import type { Row } from "./Mutant.ts"

export const identity: ReadonlyArray<Row> = [
  {
    name: "seed-decides-about-disks",
    file: "raft/uniqueIds.ts",
    find: "(unique ^ random)",
    replace: "random",
    removes: "generates a unique disk ID even if the application seeds `Random`",
    test: "packages/raft/test/internal/commands/sessions/sessionKey.test.ts"
  },
  {
    name: "changed-disk-id-is-accepted",
    file: "raft/MessageFilter.ts",
    find: "if (hasDiskMismatch(state, receive))",
    replace: "if (false)",
    removes: "rejects a peer whose disk ID has changed"
  },
  {
    name: "disks-are-not-recorded",
    file: "raft/Reconfiguration.ts",
    find: "return isKnown && isDue ? appendMembership",
    replace: "return isKnown && !isDue ? appendMembership",
    removes: "records the disk IDs of members"
  },
  {
    name: "other-clusters-are-accepted",
    file: "raft/ClusterId.ts",
    find: "past.origin <= unknownOrigin && ",
    replace: "true || ",
    removes: "ignores nodes of other clusters"
  },
  {
    name: "unconfirmed-candidates-are-accepted",
    file: "raft/ClusterId.ts",
    find: "!fromLeadersAndCandidates.includes(message._tag)",
    replace: "true",
    removes: "accepts leaders and candidates only from its own cluster"
  },
  {
    name: "bootstraps-without-a-silent-member",
    file: "raft/PreVoteVeto.ts",
    find: " && !Bootstrap.needsAllMembers(state)",
    replace: "",
    removes: "creates a cluster only once every initial member agrees",
    test: "packages/node/test/internal/startup.test.ts"
  },
  {
    name: "bootstraps-despite-a-cluster",
    file: "raft/Election.ts",
    find: "\n    && !Bootstrap.belongsElsewhere(state)\n",
    replace: "\n",
    removes: "does not bootstrap after contact with an existing cluster"
  },
  {
    name: "votes-for-a-second-bootstrap",
    file: "raft/Bootstrap.ts",
    find: "(!belongsElsewhere(state) && ",
    replace: "(",
    removes: "does not vote for a bootstrap after contact with an existing cluster"
  },
  {
    name: "initial-members-may-differ",
    file: "raft/Bootstrap.ts",
    find: " && !hasOtherInitialMembers(state, past?.founders ?? 0)",
    replace: "",
    removes: "does not bootstrap with nodes that have different initial members"
  },
  {
    name: "cluster-is-not-compared",
    file: "transport/Handshake.ts",
    find: "if (hello.cluster !== own.cluster) {",
    replace: `if (hello.cluster === "") {`,
    removes: "rejects nodes with another cluster name"
  },
  {
    name: "peer-id-is-not-checked",
    file: "transport/Handshake.ts",
    find: "hello.node !== dialled",
    replace: "false",
    removes: "rejects a peer whose ID differs from the one it connected to",
    test: "packages/transport/test/internal/connections/handshakeExchange.rejections.system.test.ts"
  },
  {
    name: "missing-secret-is-accepted",
    file: "transport/Handshake.ts",
    find: "verifier.hasSecret && !other.canProve",
    replace: "verifier.hasSecret && !verifier.canProve",
    removes: "rejects a peer without a secret if it has one itself"
  },
  {
    name: "proof-is-not-verified",
    file: "transport/handshakeExchange.ts",
    find: "if (known.length === 0) return",
    replace: "if (payload.length === 0) return",
    removes: "verifies the proof of the secret"
  },
  {
    name: "certificate-name-is-not-checked",
    file: "transport/handshakeExchange.ts",
    find: "isFor(certificate, node, acceptsHost)) return undefined",
    replace: "true) return undefined",
    removes: "checks a node's ID against its certificate"
  },
  {
    name: "invalid-certificate-is-adopted",
    file: "transport/credentials.ts",
    find: "const isBetter = isNew && (",
    replace: "const isBetter = isNew && (true || ",
    removes: "keeps a valid certificate if its peers would reject the new one",
    test: "packages/transport/test/internal/tls/tls.system.test.ts"
  },
  {
    name: "http-client-gets-exception",
    file: "raft/clientLayers.ts",
    find: "hidesDefects: true",
    replace: "hidesDefects: false",
    removes: "keeps the message of an exception from HTTP clients",
    test: "packages/raft/test/internal/remote/server/defectReports.test.ts"
  },
  {
    name: "route-ignores-allows",
    file: "raft/authorization.ts",
    find: "if (!isAllowed(use, caller)) throw",
    replace: "if (false && !isAllowed(use, caller)) throw",
    removes: "restricts HTTP clients to what their route allows",
    test: "packages/raft/test/internal/hosting/authorization.system.test.ts"
  },
  {
    name: "allows-lacks-the-caller",
    file: "raft/authorization.ts",
    find: "known.get(caller) ?? make(caller)",
    replace: "anonymous",
    removes: "gives `allows` the caller of each request",
    test: "packages/testing/test/TestCluster.client.test.ts"
  },
  {
    name: "callers-share-a-connection",
    file: "transport/connectionPool.ts",
    find: "clientPrefix + (caller === undefined ?",
    replace: "clientPrefix + (true ?",
    removes: "keeps a client's connection from another caller that chooses its ID",
    test: "test/operations/callers.system.test.ts"
  },
  {
    name: "callers-share-polls",
    file: "raft/clientServer.ts",
    find: "id.padEnd(64) + JSON.stringify(caller.names)",
    replace: "id",
    removes: "keeps a client's polls and calls from another caller that chooses their IDs",
    test: "test/operations/callers.system.test.ts"
  },
  {
    name: "fragments-of-two-messages-mix",
    file: "transport/sendQueue.ts",
    find: "this.takesParts && fifo === this.#inOrder && ",
    replace: "this.takesParts && ",
    removes: "does not fragment a message that overtakes another fragmented message",
    test: "packages/transport/test/internal/connections/sendQueue.system.test.ts"
  },
  {
    name: "clients-speak-as-nodes",
    file: "transport/conversation.ts",
    find: "if (this.peer?.isClient === true && ",
    replace: "if (false && ",
    removes: "rejects Raft messages from clients",
    test: "packages/transport/test/TcpTransport.clients.system.test.ts"
  },
  {
    name: "clients-operate-the-cluster",
    file: "raft/operatorRights.ts",
    find: "if (!isOperator) return",
    replace: "if (false) return",
    removes: "refuses an operator's requests from a client",
    test: "packages/raft/test/internal/remote/operator/operatorServer.test.ts"
  },
  {
    name: "client-secret-suffices-for-a-node",
    file: "transport/exposure.ts",
    find: "hasLoneClientSecret(options) ?",
    replace: "false ?",
    removes: "refuses to start a node whose only secret is the client secret",
    test: "packages/transport/test/internal/exposure.system.test.ts"
  },
  {
    name: "application-works-with-a-node-certificate",
    file: "transport/handshakeExchange.ts",
    find: "!isUnlimited(certificate, members, acceptsHost)",
    replace: "true",
    removes: "refuses an application whose certificate could serve a node",
    test: "packages/transport/test/TcpTransport.clients.system.test.ts"
  },
  {
    name: "watch-without-a-server-field",
    file: "transport/serverFields.ts",
    find: "value === null) return undefined",
    replace: "value === null) continue",
    removes: "refuses a watch for which the server has no value of a field",
    test: "packages/transport/test/WatchRoute.system.test.ts"
  },
  {
    name: "sender-is-not-checked",
    file: "transport/conversation.ts",
    find: "undefined || from !== this.peer.node",
    replace: "undefined",
    removes: "rejects messages whose sender differs from the handshake"
  },
  {
    name: "client-takes-the-session-of-another",
    file: "raft/sessions.ts",
    find: "?.key !== SessionKey.toHex(key)",
    replace: " === undefined",
    removes: "checks a client's key against the session that it uses"
  },
  {
    name: "pod-starts-on-a-cloned-volume",
    file: "node/volumeIdentity.ts",
    find: "name === owner || name === identity.id",
    replace: "true",
    removes: "refuses a volume that another pod created",
    test: "packages/node/test/internal/volumeIdentity.system.test.ts"
  },
  {
    name: "lost-volume-creates-a-second-cluster",
    file: "node/volumeIdentity.ts",
    find: "last > 0 || members.length > 0",
    replace: "false",
    removes: "creates a cluster only if no peer belongs to one"
  },
  {
    name: "first-pod-keeps-its-first-answer",
    file: "node/volumeIdentity.ts",
    find: "rediscover: initialMembers(identity.id)",
    replace: "rediscover: undefined",
    removes: "asks the peers again while the log is empty",
    test: "packages/node/test/RaftNode.peers.system.test.ts"
  },
  {
    name: "pod-certificate-needs-no-setting",
    file: "transport/certificateValidation.ts",
    find: "acceptsHost && hasName",
    replace: "hasName",
    removes: "accepts a certificate for a pod's name only with automatic membership",
    test: "packages/node/test/RaftNode.peers.system.test.ts"
  }
]
