/** `effect-raft export`: writes the state of a typed service to a file of JSON lines. */
import * as NewFile from "@effect-raft/storage/NewFile"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import type { PlatformError } from "effect/PlatformError"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { randomUUID } from "node:crypto"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as DataMembers from "../console/dataMembers.ts"
import * as Paths from "../flags/paths.ts"
import { describeErrno } from "../terminal/errno.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as Parameters from "./parameters.ts"
import * as Source from "./source.ts"

const notExported = (code: 1 | 2, reason: string) => new Failure({ code, sentence: `Nothing was exported: ${reason}` })

/** Starts a file that gets its name only in `publish`. Closing the scope before that removes it. */
const draftOf = Effect.fnUntraced(function*(file: string) {
  if (file === "" || file === "-") return yield* notExported(2, "the output must be a file name")
  const files = yield* FileSystem.FileSystem
  const exists = notExported(2, `${file} already exists`)
  const orFail = Effect.mapError(({ message, reason }: PlatformError) =>
    notExported(2, `cannot write ${file}: ${describeErrno(reason.cause) ?? message}`)
  )
  if (yield* orFail(files.exists(file))) return yield* exists
  const path = `${file}.partial-${randomUUID().slice(0, 8)}`
  yield* Effect.addFinalizer(() => Effect.ignore(files.remove(path)))
  const draft = yield* orFail(files.open(path, { flag: "wx", mode: 0o600 }))
  return {
    write: (bytes: Uint8Array) => bytes.length === 0 ? Effect.void : orFail(draft.writeAll(bytes)),
    publish: Effect.filterOrFail(NewFile.publish(path, file), (isPublished) => isPublished, () => exists)
  }
})

/** Puts the leader last, to keep load off it. */
const followersFirst = (cluster: Connect.Cluster, ids: ReadonlyArray<string>) =>
  Effect.match(FindLeader.find(cluster), {
    onFailure: () => ids,
    onSuccess: ({ id }) => ids.toSorted((one, other) => Number(one === id) - Number(other === id))
  })

const lineFeed = 0x0a

const countLines = (bytes: Uint8Array): number => {
  let count = 0
  for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) count++
  return count
}

export const command = Command.make(
  "export",
  {
    service: Parameters.service,
    file: Paths.argument("file").pipe(Argument.withDescription("File to create")),
    showsRedacted: Parameters.showsRedacted,
    member: Parameters.member("a follower"),
    json: Output.flag,
    ...Connect.flags
  },
  Connect.handler(Effect.fnUntraced(function*(cluster, { file, json, member, service, showsRedacted }) {
    const draft = yield* draftOf(file)
    const ids = yield* followersFirst(cluster, yield* DataMembers.find(cluster, Option.getOrUndefined(member)))
    const open = Source.read(cluster, ids, (node) => node.exportState?.({ service, showsRedacted }))
    const { id, response: { asOf, bytes, rows } } = yield* Progress.during(
      // `during` has a scope of its own, which would close the export before it is read.
      Scope.provide(open, yield* Effect.scope),
      Effect.succeed("waiting for a member")
    )
    let [lines, size] = [0, 0]
    const copy = bytes.pipe(
      Stream.mapError((error) => notExported(1, `reading from ${id} failed: ${Source.explain(error)}`)),
      Stream.runForEach((chunk) => {
        lines += countLines(chunk)
        size += chunk.length
        return draft.write(chunk)
      })
    )
    const total = FormatUnits.of(rows, "row", "rows")
    yield* Progress.during(
      Effect.andThen(copy, draft.publish),
      Effect.sync(() => `exported ${Math.max(0, lines - 1)} of ${total} (${FormatUnits.bytes(size)})`)
    )
    const text = `Exported ${service} at entry ${asOf} to ${file} (${total}, ${FormatUnits.bytes(size)}).`
    yield* Output.print(json, escaped(text), { service, file, node: id, asOf, rows, size })
  }))
).pipe(
  Command.withShortDescription("Write a service's state as JSON lines"),
  Command.withDescription(
    "Writes the state of one typed service as of one log entry, with one line per row. The file appears only when it "
      + `is complete, and never replaces another. It cannot be restored: use \`backup\` for that. ${Parameters.exitCodes}`
  ),
  Command.withExamples([{ command: "effect-raft export shop/Orders orders.jsonl", description: "Export a service" }])
)
