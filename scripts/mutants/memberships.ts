/** Mutants of membership changes and disaster recovery. */
import type { Row } from "./Mutant.ts"

export const memberships: ReadonlyArray<Row> = [
  {
    name: "joint-decided-by-the-new-alone",
    file: "raft/Quorum.ts",
    find: "Math.min(incoming, ",
    replace: "((now: number, _before: number) => now)(incoming, ",
    removes: "requires a quorum of the old membership during joint consensus"
  },
  {
    name: "joint-decided-by-the-old-alone",
    file: "raft/Quorum.ts",
    find: "Math.min(incoming, median(membership.outgoing, valueOf)",
    replace: "median(membership.outgoing, valueOf",
    removes: "requires a quorum of the new membership during joint consensus"
  },
  {
    name: "learner-counts",
    file: "raft/Quorum.ts",
    find: "voters, valueOf",
    replace: "members.map(({ id }) => id), valueOf",
    removes: "counts only voters towards a quorum"
  },
  {
    name: "membership-in-one-step",
    file: "raft/MembershipChange.ts",
    find: "current.voters, departing",
    replace: "[], departing: []",
    removes: "changes the membership through joint consensus"
  },
  {
    name: "next-step-before-the-own-term-commits",
    file: "raft/Reconfiguration.ts",
    find: "commit && role.since <= commit",
    replace: "commit",
    removes: "changes the membership only after committing an entry from its own term"
  },
  {
    name: "next-step-before-the-last-commits",
    file: "raft/Reconfiguration.ts",
    find: "Log.membershipIndex(log) <= commit && role",
    replace: "role",
    removes: "waits until the previous membership is committed"
  },
  {
    name: "two-changes-at-a-time",
    file: "raft/Reconfiguration.ts",
    find: "const isFree = ",
    replace: "const isFree = true || ",
    removes: "rejects a change while another is in progress"
  },
  {
    name: "removed-leader-goes-too-early",
    file: "raft/Reconfiguration.ts",
    find: `) || !isSettled(state)) return undefined
  return`,
    replace: `)) return undefined
  return`,
    removes: "remains leader until its own removal is committed"
  },
  {
    name: "truncated-membership-stays-in-force",
    file: "raft/Log.ts",
    find: ".filter((entry) => entry.index <= index)",
    replace: "",
    removes: "reverts a membership whose entry is truncated"
  },
  {
    name: "change-that-leaves-no-majority",
    file: "raft/Reconfiguration.ts",
    find: "checkChange(state, membership",
    replace: "checkChange(state, current",
    removes: "rejects a change that would leave no live quorum"
  },
  {
    name: "forced-although-a-majority-lives",
    file: "raft/LastResort.ts",
    find: "if (canElect(membership, summaries)) {",
    replace: "if (survivors.length === 0) {",
    removes: "rejects a forced reconfiguration while a quorum survives"
  },
  {
    name: "corrupt-disks-elect-a-leader",
    file: "raft/LastResort.ts",
    find: "each.lost === undefined && !isFenced(each)",
    replace: "!isFenced(each)",
    removes: "allows a forced reconfiguration if corrupt disks prevent an election"
  },
  {
    name: "force-removed-nodes-vote",
    file: "raft/Roles.ts",
    find: "epochOf(term) > epochOf(Log.lastTerm(log))",
    replace: "false",
    removes: "prevents nodes that were removed by force from starting elections"
  },
  {
    name: "witness-is-sent-commands",
    file: "raft/messageSender.ts",
    find: "isWitness(to) ? Entries.withhold(entries) : entries",
    replace: "entries",
    removes: "withholds command payloads from a witness",
    test: "packages/raft/test/Raft/Raft.disks.search.test.ts"
  },
  {
    name: "first-member-drops-the-others",
    file: "node/soleMember.ts",
    find: "others.length > 0 || ",
    replace: "",
    removes: "replaces a stored address at startup only in a cluster of one member",
    test: "packages/node/test/internal/soleMember.test.ts"
  },
  {
    name: "removed-learner-never-asks",
    file: "raft/Election.ts",
    find: "RemovalProbe.onTimeout(waiting)",
    replace: "next(waiting)",
    removes: "lets a member that starts no election learn of its removal"
  },
  {
    name: "probe-can-be-granted",
    file: "raft/RemovalProbe.ts",
    find: "LogPosition.start",
    replace: "Log.lastPosition(state.log)",
    removes: "keeps a probe from delaying an election"
  },
  {
    name: "probe-ignores-the-new-members",
    file: "raft/Step.ts",
    find: "RemovalProbe.onReply",
    replace: "ignore",
    removes: "probes the members that a rejection lists"
  }
]
