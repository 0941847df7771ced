/** `effect-raft members`: who belongs to a running cluster. */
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
  if (promoting.includes(id)) return "once it has caught up"
  if (!voters.includes(id)) return "no"
  return isWitness === true ? "yes, as a witness" : "yes"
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
    ...(isLeader ? [] : ["", `This is what ${node} knows. There is no leader, so there may have been changes since.`])
  ].join("\n")
}

export const command = Command.make(
  "members",
  { json: Output.flag, ...Connect.flags },
  ({ json, ...access }) =>
    Connect.using(
      access,
      Effect.fnUntraced(function*(cluster) {
        const survey = yield* PollNodes.ask(cluster)
        const source = PollNodes.sourceOf(survey)
        if (source === undefined) return yield* UnreachableHints.ofAll(survey.silent.values())
        const { membership } = yield* Effect.mapError(cluster.operator.node(source.id).summary, UnreachableHints.of)
        const { members, promoting, voters } = membership
        const listed = members.map((member) => ({
          ...member,
          votes: voters.includes(member.id),
          willVote: promoting.includes(member.id)
        }))
        yield* Output.print(json, print(source.id, source === survey.leader, membership), {
          source: source.id,
          leader: survey.leader?.id ?? null,
          members: listed
        })
      })
    )
).pipe(
  Command.withShortDescription("List the members with their addresses"),
  Command.withDescription(
    `Lists the members as the leader has them, or else the node with the newest list. ${HelpText.questionCodes}`
  ),
  Command.withExamples([{ command: "effect-raft members --json", description: "For a program" }])
)
