/** Mutants of the rules by which the membership follows `RAFT_PEERS`. */
import type { Row } from "./Mutant.ts"

const plan = "packages/node/test/internal/autoMembership/peerPlan.test.ts"
const lists = "test/statefulset/lists.search.test.ts"
const volumes = "test/statefulset/volumes.search.test.ts"

export const autoMembership: ReadonlyArray<Row> = [
  {
    name: "client-accepts-a-node-with-another-name",
    file: "raft/nodeConnections.ts",
    find: "(id) => hostOf(id) === name",
    replace: "() => true",
    removes: "lets a client accept only the IDs that were generated from a listed name",
    test: "packages/node/test/RaftNode.peers.system.test.ts"
  },
  {
    name: "slow-names-take-every-lookup-thread",
    file: "transport/hostLookup.ts",
    find: "slowNames.has(name) ? runInTurn : run",
    replace: "run",
    removes: "keeps the slow lookups of stopped peers from delaying the others",
    test: "packages/transport/test/internal/connections/hostLookup.test.ts"
  },
  {
    name: "running-namesake-is-replaced",
    file: "node/peerPlan.ts",
    find: "if (running !== undefined)",
    replace: "if (false)",
    removes: "replaces a member only if it is silent",
    test: plan
  },
  {
    name: "successor-gets-no-vote",
    file: "node/peerPlan.ts",
    find: "voters.map((id) => idsOf(predecessors).includes(id) ? self.id : id)",
    replace: "voters.filter((id) => !idsOf(predecessors).includes(id))",
    removes: "keeps the number of voters during a replacement",
    test: plan
  },
  {
    name: "join-cancels-a-catch-up",
    file: "node/peerPlan.ts",
    find: "if (isCatchingUp(view))",
    replace: "if (false)",
    removes: "lets a responding successor catch up before the next join",
    test: plan
  },
  {
    name: "silent-successor-blocks-joins",
    file: "node/peerPlan.ts",
    find: " && promoting.every((id) => responding.includes(id))",
    replace: "",
    removes: "cancels a replacement whose successor is silent",
    test: plan
  },
  {
    name: "abandoned-successors-pile-up",
    file: "node/peerPlan.ts",
    find: "abandoned !== undefined && predecessors.length > 1",
    replace: "false",
    removes: "removes an abandoned successor before it adds another",
    test: plan
  },
  {
    name: "changed-address-is-not-stored",
    file: "node/peerPlan.ts",
    find: "own?.address === address &&",
    replace: "own !== undefined &&",
    removes: "stores a member's new address",
    test: plan
  },
  {
    name: "join-ends-before-lists-agree",
    file: "node/peerPlan.ts",
    find: "isAgreed(view, self.id) ?",
    replace: "true ?",
    removes: "joins again if a member with another list removes the node",
    test: plan
  },
  {
    name: "silence-demotes-voters",
    file: "node/peerPlan.ts",
    find: "!isListed || ",
    replace: "",
    removes: "changes the voters only to a list whose nodes all respond",
    test: plan
  },
  {
    name: "listed-silent-member-is-removed",
    file: "node/peerPlan.ts",
    find: " || running.some((other) => lists(other, member.id))",
    replace: "",
    removes: "keeps a silent member that a responding member lists",
    test: plan
  },
  {
    name: "unlisted-running-member-is-removed",
    file: "node/peerPlan.ts",
    find: " || running.includes(member)",
    replace: "",
    removes: "keeps an unlisted member as a learner while it responds",
    test: plan
  },
  {
    name: "manual-member-is-removed",
    file: "node/peerPlan.ts",
    find: "!isManaged(member) || ",
    replace: "",
    removes: "keeps the members that an operator has added",
    test: plan
  },
  {
    name: "resize-does-not-wait",
    file: "node/resizing.ts",
    find: " || stable < stability",
    replace: "",
    removes: "resizes only after the plan has been stable",
    test: lists
  },
  {
    name: "successor-is-ready-early",
    file: "node/autoMembership.ts",
    find: " && predecessorsOf(members, id).length === 0",
    replace: "",
    removes: "starts the application only once the predecessor has left",
    test: volumes
  },
  {
    name: "removed-node-joins-again",
    file: "node/autoMembership.ts",
    find: "if (stage._tag === \"Joined\") return",
    replace: "if (false) return",
    removes: "leaves out a running node that an operator has removed",
    test: lists
  },
  {
    name: "unreachable-address-is-stored",
    file: "node/joinAttempt.ts",
    find: "if (cause !== undefined)",
    replace: "if (false)",
    removes: "stores an address only if the node reaches itself there",
    test: lists
  },
  {
    name: "foreign-volume-asks-to-join",
    file: "node/joinAttempt.ts",
    find: " && origin === (own.origin ?? origin)",
    replace: "",
    removes: "joins only the cluster that the node's data is from",
    test: volumes
  },
  {
    name: "volume-from-before-recovery-joins",
    file: "node/joinAttempt.ts",
    find: "if (missedRecovery && ",
    replace: "if (false && ",
    removes: "refuses a volume that a disaster recovery has removed",
    test: volumes
  },
  {
    name: "join-overwrites-a-newer-membership",
    file: "node/joinAttempt.ts",
    find: "{ expected: view.expected }",
    replace: "{}",
    removes: "joins only if the membership has not changed since the node read it"
  },
  {
    name: "resize-overwrites-a-newer-membership",
    file: "node/changeReport.ts",
    find: "{ expected }, author",
    replace: "{ expected: (yield* raft.status).membershipIndex }, author",
    removes: "resizes only if the membership has not changed since the leader read it",
    test: "packages/node/test/internal/autoMembership/resizing.test.ts"
  }
]
