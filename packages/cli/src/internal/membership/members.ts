/** `effect-raft members`: lists the members of a running cluster. */
import type { Membership } from "effect-raft/engine"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"

const votesOf = ({ promoting, voters }: Membership.Membership, { id, isWitness }: Membership.Member): string => {
  if (promoting.includes(id)) return "after catching up"
  if (!voters.includes(id)) return "no"
  return isWitness === true ? "yes (witness)" : "yes"
}

const print = (node: string, isLeader: boolean, membership: Membership.Membership): string => {
  const rows = membership.members.map((member) => [
    member.id,
    member.address,
    votesOf(membership, member),
    String(member.priority ?? 1),
    Object.entries(member.metadata ?? {}).map(([name, value]) => `${name}=${value}`).join(" ")
  ])
  return [
    ...Table.print([["id", "address", "votes", "priority", "metadata"], ...rows]),
    ...(isLeader ? [] : ["", `There is no leader. This list comes from ${node} and may be stale.`])
  ].join("\n")
}

export const command = Command.make(
  "members",
  { json: Output.flag, ...Connect.flags },
  Connect.handler(Effect.fnUntraced(function*(cluster, { json }) {
    const poll = yield* PollNodes.withProgress(cluster)
    const source = PollNodes.sourceOf(poll)
    if (source === undefined) return yield* UnreachableHints.ofAll(poll.unreachable.values())
    const { membership } = yield* Effect.mapError(cluster.operator.node(source.id).summary, UnreachableHints.of)
    const { members, promoting, voters } = membership
    const listed = members.map((member) => ({
      ...member,
      votes: voters.includes(member.id),
      willVote: promoting.includes(member.id)
    }))
    yield* Output.print(json, print(source.id, source === poll.leader, membership), {
      source: source.id,
      leader: poll.leader?.id ?? null,
      members: listed
    })
  }))
).pipe(
  Command.withShortDescription("List members and their addresses"),
  Command.withDescription(
    `Lists the members according to the leader or, without one, the node with the latest membership. ${HelpText.queryExitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft members --json", description: "List the members as JSON" }])
)
