/**
 * `effect-raft sql running` and `effect-raft sql cancel`. A statement's ID is `member:id`, where `id` is local to that
 * member.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as HelpText from "../flags/helpText.ts"
import { escaped, escapedLines, oneLine, shortened } from "../terminal/escape.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"
import * as DataMembers from "./dataMembers.ts"

/** The maximum number of SQL characters shown in the table. */
const shownLength = 200

const list = Effect.fnUntraced(function*(cluster: Connect.Cluster, only: string | undefined, json: boolean) {
  const { running } = yield* DataMembers.loadSqlOperator
  const problems: Array<string> = []
  const listOf = (member: string) =>
    Effect.match(running(cluster.operator, member), {
      onSuccess: ({ statements, total }) => {
        const omitted = total - statements.length
        if (omitted > 0) problems.push(`${member} runs ${omitted} newer statements that are not listed`)
        return statements.map((each) => ({ ...each, id: `${member}:${each.id}`, member }))
      },
      onFailure: (error) => {
        problems.push(`${member}: ${DataMembers.describe(error)}`)
        return []
      }
    })
  const lists = yield* Effect.forEach(yield* DataMembers.find(cluster, only), listOf, { concurrency: "unbounded" })
  const statements = lists.flat().sort((one, other) => other.millis - one.millis)
  const rows = statements.map(({ count, id, isCancellable, kind, millis, source, sql }) => {
    const text = oneLine(sql).trim()
    const shown = shortened(text, shownLength)
    const state = isCancellable ? kind : `${kind} (proposed)`
    return [id, `${(millis / 1000).toFixed(1)} s`, state, source, count > 1 ? `${shown} (+${count - 1})` : shown]
      .map(escaped)
  })
  if (json) yield* Console.log(escapedLines(JSON.stringify({ statements }, undefined, 2)))
  else if (rows.length > 0) {
    yield* Output.say(Table.print([["id", "time", "kind", "source", "sql"], ...rows]).join("\n"))
  } else if (problems.length === 0) yield* Output.say("No statement is running.")
  if (problems.length > 0) {
    return yield* new Failure({ code: 1, sentence: `The list is incomplete:\n  ${problems.join("\n  ")}` })
  }
})

export const runningCommand = Command.make(
  "running",
  {
    member: Argument.String("id").pipe(Argument.withDescription("Member (default: all)"), Argument.optional),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler((cluster, { json, member }) => list(cluster, Option.getOrUndefined(member), json))
).pipe(
  Command.withShortDescription("List the running statements"),
  Command.withDescription(
    "Lists the statements that members are running for applications, remote clients and operators, oldest first and "
      + `without parameter values. ${HelpText.exitCodes}`
  )
)

const cancel = Effect.fnUntraced(function*(cluster: Connect.Cluster, id: string) {
  const colon = id.lastIndexOf(":")
  if (colon <= 0) return yield* nothingChanged(`${id} is not an ID from \`effect-raft sql running\``)
  const [member] = yield* DataMembers.find(cluster, id.slice(0, colon))
  const result = yield* Effect.mapError(
    (yield* DataMembers.loadSqlOperator).cancel(cluster.operator, member, id.slice(colon + 1)),
    (error) =>
      error._tag === "Unknown"
        ? new Failure({ code: 1, sentence: "The statement may have been cancelled. Run the command again" })
        : nothingChanged(`${member}: ${DataMembers.describe(error)}`)
  )
  if (result === "cancelled") return yield* Output.say(`Cancelled ${id}. It has changed nothing.`)
  return yield* nothingChanged(
    result === "notRunning"
      ? `${id} is not running`
      : `${id} has been proposed, so every member must apply it. If it is stuck, see \`effect-raft alarms\``
  )
})

export const cancelCommand = Command.make(
  "cancel",
  {
    id: Argument.String("statement").pipe(Argument.withDescription("ID from `effect-raft sql running`")),
    ...Connect.flags
  },
  Connect.handler((cluster, { id }) => cancel(cluster, id))
).pipe(
  Command.withShortDescription("Cancel a running statement"),
  Command.withDescription(
    "Cancels a statement. Its caller gets an error, and its transaction is rolled back. A write can be cancelled only "
      + `until it is proposed. ${HelpText.exitCodes}`
  )
)
