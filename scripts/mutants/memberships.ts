/** How the members of a cluster change. */
import type { Row } from "./Mutant.ts"

export const memberships: ReadonlyArray<Row> = [
  {
    name: "joint-decided-by-the-new-alone",
    file: "raft/Quorum.ts",
    find: "Math.min(incoming, ",
    replace: "((now: number, _before: number) => now)(incoming, ",
    removes: "needs a majority of the old membership, too"
  },
  {
    name: "joint-decided-by-the-old-alone",
    file: "raft/Quorum.ts",
    find: "Math.min(incoming, median(membership.outgoing, valueOf)",
    replace: "median(membership.outgoing, valueOf",
    removes: "needs a majority of the new membership, too"
  },
  {
    name: "learner-counts",
    file: "raft/Quorum.ts",
    find: "voters, valueOf",
    replace: "members.map(({ id }) => id), valueOf",
    removes: "counts voters only"
  },
  {
    name: "membership-in-one-step",
    file: "raft/MembershipChange.ts",
    find: "current.voters, departing",
    replace: "[], departing: []",
    removes: "goes from one membership to another by way of both"
  },
  {
    name: "next-step-before-the-own-term-commits",
    file: "raft/Reconfiguration.ts",
    find: "commit && role.since <= commit",
    replace: "commit",
    removes: "changes nothing before an entry of its own term is committed"
  },
  {
    name: "next-step-before-the-last-commits",
    file: "raft/Reconfiguration.ts",
    find: "Log.membershipIndex(log) <= commit && role",
    replace: "role",
    removes: "waits until the last membership is committed"
  },
  {
    name: "two-changes-at-a-time",
    file: "raft/Reconfiguration.ts",
    find: "const isFree = ",
    replace: "const isFree = true || ",
    removes: "refuses a change while another is under way"
  },
  {
    name: "removed-leader-goes-too-early",
    file: "raft/Reconfiguration.ts",
    find: `) || !isSettled(state)) return undefined
  return`,
    replace: `)) return undefined
  return`,
    removes: "leads until its own removal is committed"
  },
  {
    name: "truncated-membership-stays-in-force",
    file: "raft/Log.ts",
    find: ".filter((entry) => entry.index <= index)",
    replace: "",
    removes: "takes back a membership with its entry"
  },
  {
    name: "change-that-leaves-no-majority",
    file: "raft/Reconfiguration.ts",
    find: "checkChange(state, membership",
    replace: "checkChange(state, current",
    removes: "refuses a change after which too few voters are alive"
  },
  {
    name: "forced-although-a-majority-lives",
    file: "raft/LastResort.ts",
    find: "if (canElect(membership, summaries)) {",
    replace: "if (survivors.length === 0) {",
    removes: "refuses to force a membership while a majority is left"
  },
  {
    name: "damaged-disks-elect-a-leader",
    file: "raft/LastResort.ts",
    find: "each.lost === undefined && !isFenced(each)",
    replace: "!isFenced(each)",
    removes: "lets an operator force a membership when damaged disks keep a majority from electing a leader"
  },
  {
    name: "given-up-nodes-vote",
    file: "raft/Roles.ts",
    find: "epochOf(term) > epochOf(Log.lastTerm(log))",
    replace: "false",
    removes: "keeps those out of elections who were given up by a forced membership"
  },
  {
    name: "witness-is-sent-commands",
    file: "raft/messageSender.ts",
    find: "isWitness(to) ? Entries.withhold(entries) : entries",
    replace: "entries",
    removes: "keeps commands from a witness",
    test: "packages/raft/test/disks.test.ts"
  }
]
