/**
 * Up to 0.12.0, a node ignored a `RAFT_DIRECTORY` that its provider has only under that whole name, as
 * `ConfigProvider.fromDir` does. Such a node has its data elsewhere, and must not start empty.
 */
import * as OtherLogs from "@effect-raft/storage/shared/OtherLogs"
import * as Environment from "effect-raft/Environment"
import { reject } from "effect-raft/integration/NodeSettings"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"

const nested = (key: string) => Config.map(Config.nested(Config.String(key), "RAFT"), Environment.clean)

/** Fails if `directory` has no log, but the directory that 0.12.0 chose from the same settings has one. */
export const check = Effect.fnUntraced(function*(directory: string, option: Config.Config<string>, node: string) {
  const former = yield* Effect.firstSuccessOf([
    nested("directory"),
    nested("DIRECTORY"),
    option,
    Config.succeed(directory)
  ])
  if (former === directory || !OtherLogs.existIn(former, node) || OtherLogs.existIn(directory, node)) return
  return yield* reject(
    `RAFT_DIRECTORY is ${directory}, which has no log, but ${former} has one. Releases before 0.13.0 ignored the ` +
      `variable in this ConfigProvider. To keep the data, move the contents of ${former} to ${directory}, or set the ` +
      `variable to ${former}. To start without it, move it out of ${former}`
  )
})
