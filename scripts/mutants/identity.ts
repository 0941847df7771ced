/** Who may speak, and for which cluster. */
import type { Row } from "./Mutant.ts"

export const identity: ReadonlyArray<Row> = [
  {
    name: "seed-decides-about-disks",
    file: "raft/uniqueIds.ts",
    find: "(unique ^ random)",
    replace: "random",
    removes: "gives a disk a number of its own, whatever random numbers the program draws",
    test: "packages/raft/test/sessionKey.test.ts"
  },
  {
    name: "strange-disk-is-heard",
    file: "raft/MessageFilter.ts",
    find: "if (hasDiskMismatch(state, receive))",
    replace: "if (false)",
    removes: "turns away whoever comes with another disk"
  },
  {
    name: "disks-are-not-written-down",
    file: "raft/Reconfiguration.ts",
    find: "return isKnown && isTime ? appendMembership",
    replace: "return isKnown && !isTime ? appendMembership",
    removes: "writes down the disks of members"
  },
  {
    name: "other-clusters-are-heard",
    file: "raft/ClusterId.ts",
    find: "past.origin <= unknownOrigin && ",
    replace: "true || ",
    removes: "hears no node of another cluster"
  },
  {
    name: "unconfirmed-candidates-are-heard",
    file: "raft/ClusterId.ts",
    find: "!fromLeadersAndCandidates.includes(message._tag)",
    replace: "true",
    removes: "hears leaders and candidates only of its own cluster"
  },
  {
    name: "founds-beside-a-cluster",
    file: "raft/Election.ts",
    find: "\n    && !Bootstrap.belongsElsewhere(state)\n",
    replace: "\n",
    removes: "founds no cluster once it has met one"
  },
  {
    name: "helps-to-found-beside-a-cluster",
    file: "raft/Bootstrap.ts",
    find: "(!belongsElsewhere(state) && ",
    replace: "(",
    removes: "helps nobody to found a cluster once it has met one"
  },
  {
    name: "founders-need-not-agree",
    file: "raft/Bootstrap.ts",
    find: " && !hasOtherInitialMembers(state, past?.founders ?? 0)",
    replace: "",
    removes: "founds no cluster with nodes that were given other founders"
  },
  {
    name: "cluster-is-not-compared",
    file: "transport/Handshake.ts",
    find: "if (hello.cluster !== own.cluster) {",
    replace: `if (hello.cluster === "") {`,
    removes: "refuses nodes of other clusters"
  },
  {
    name: "whoever-answers-is-who-was-dialled",
    file: "transport/Handshake.ts",
    find: "hello.node !== dialled",
    replace: "false",
    removes: "refuses whoever answers in the place of the one it dialled",
    test: "packages/transport/test/strangers.test.ts"
  },
  {
    name: "no-secret-will-do",
    file: "transport/Handshake.ts",
    find: "verifier.hasSecret && !other.canProve",
    replace: "verifier.hasSecret && !verifier.canProve",
    removes: "refuses who has no secret where it has one"
  },
  {
    name: "any-proof-will-do",
    file: "transport/handshakeExchange.ts",
    find: "if (known.length === 0) return",
    replace: "if (payload.length === 0) return",
    removes: "compares what proves the secret"
  },
  {
    name: "a-certificate-for-anybody",
    file: "transport/handshakeExchange.ts",
    find: "isFor(certificate, node)) return undefined",
    replace: "true) return undefined",
    removes: "holds the name of a node against its certificate"
  },
  {
    name: "a-refused-certificate-takes-the-place",
    file: "transport/credentials.ts",
    find: "const isBetter = isNew && (",
    replace: "const isBetter = isNew && (true || ",
    removes: "goes on with a good certificate if the other nodes would refuse the new one",
    test: "packages/transport/test/tls.test.ts"
  },
  {
    name: "pages-may-do-everything",
    file: "raft/authorization.ts",
    find: "if (!isAllowed(use)) throw",
    replace: "if (false && !isAllowed(use)) throw",
    removes: "limits what pages may use to what their route allows",
    test: "packages/raft/test/authorization.test.ts"
  },
  {
    name: "parts-of-two-messages-mix",
    file: "transport/sendQueue.ts",
    find: "this.takesParts && fifo === this.#inOrder && ",
    replace: "this.takesParts && ",
    removes: "keeps a message whole that overtakes the parts of another one",
    test: "packages/transport/test/sendQueue.test.ts"
  },
  {
    name: "clients-speak-as-nodes",
    file: "transport/conversation.ts",
    find: "if (this.peer?.isClient === true && ",
    replace: "if (false && ",
    removes: "keeps clients from sending the messages of nodes",
    test: "packages/transport/test/clients.test.ts"
  },
  {
    name: "speaks-in-the-name-of-others",
    file: "transport/conversation.ts",
    find: "undefined || from !== this.peer.node",
    replace: "undefined",
    removes: "refuses messages in another name than the hello's"
  },
  {
    name: "client-takes-the-session-of-another",
    file: "raft/sessions.ts",
    find: "?.key !== SessionKey.toHex(key)",
    replace: " === undefined",
    removes: "compares the key of a client with that of the session it names"
  }
]
