/** `effect-raft services`: lists the typed services of a running cluster. */
import type { ServiceInfo } from "effect-raft/Operator"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Connect from "../connection/connect.ts"
import * as DataMembers from "../console/dataMembers.ts"
import { toggle } from "../flags/toggle.ts"
import { escaped } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import { commandLine } from "../terminal/shellQuote.ts"
import * as Table from "../terminal/table.ts"
import * as Parameters from "./parameters.ts"
import * as Source from "./source.ts"

const contentsOf = ({ indexes, kind, size }: ServiceInfo["collections"][number]): string => {
  const names = indexes.map(({ isUnique, name }) => isUnique ? `${name} (unique)` : name)
  return `${kind} of ${FormatUnits.of(size, "row", "rows")}${names.length > 0 ? `, indexes: ${names.join(", ")}` : ""}`
}

const print = ({ collections, commands, id, queries }: ServiceInfo): string => {
  const rows = [
    ...commands.map(({ name, payload }) => ["command", name, payload]),
    ...queries.map(({ name, payload }) => ["query", name, payload]),
    ...collections.map((collection) => ["state", commandLine(...collection.path), contentsOf(collection)])
  ]
  return [escaped(id), ...Table.print(rows.map((row) => row.map(escaped)))].join("\n")
}

export const command = Command.make(
  "services",
  {
    all: toggle("all", "Include the services that nodes host by default"),
    member: Parameters.member("the first to respond"),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { all, json, member }) {
    const ids = yield* DataMembers.find(cluster, Option.getOrUndefined(member))
    const { response } = yield* Source.read(cluster, ids, (node) => node.services)
    const services = response.filter(({ isDefault }) => all || !isDefault)
    const text = services.length === 0 ? "The application has no typed services." : services.map(print).join("\n\n")
    yield* Output.print(json, text, { services })
  }))
).pipe(
  Command.withShortDescription("List typed services with their commands, queries and collections"),
  Command.withDescription(
    "Lists each typed service's commands and queries with the JSON of their payloads, and the collections in its state "
      + `with their sizes and indexes. ${Parameters.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft services", description: "Find the names that other commands take" }])
)
