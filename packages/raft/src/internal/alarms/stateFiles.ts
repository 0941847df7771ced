/** Connects a state machine's own files to the node's alarms. See `StateMachine.StateFiles`. */
import * as Effect from "effect/Effect"
import * as Log from "../../engine/data/Log.ts"
import type { State } from "../../engine/data/State.ts"
import { Fatal } from "../../RaftError.ts"
import { section } from "../../shared/StateFiles.ts"
import type { FileControl, StateFiles } from "../../StateMachine.ts"
import { membersOf } from "../machine/stateHolders.ts"
import type { Alarms } from "./alarms.ts"
import type { OperatorStore } from "./operatorStore.ts"

export interface Options {
  readonly alarms: Pick<Alarms, "has" | "raise">
  readonly record: Pick<OperatorStore, "flush" | "read" | "write">
  readonly current: { readonly state: Pick<State, "id" | "log"> }
}

/** Records the paths of the files, and returns the task that monitors them. */
export const make = (
  { alarms, current, record }: Options,
  files: StateFiles | undefined
): Effect.Effect<never, Fatal> => {
  const paths = files?.paths ?? []
  if (JSON.stringify(record.read(section) ?? []) !== JSON.stringify(paths)) record.write({ [section]: paths })
  if (files === undefined) return Effect.never
  const { id } = current.state
  const control: FileControl = {
    raise: (kind, path, message) =>
      Effect.suspend(() => {
        if (alarms.has(kind, `${id}: ${path}`)) return Effect.void
        alarms.raise(kind, `${id}: ${path}`, `${id}: ${message}`)
        // Flush the alarm immediately, because the node may be about to stop.
        return Effect.andThen(Effect.logWarning(`${id}: ${message}`), record.flush)
      }),
    isAlone: () => membersOf(Log.membership(current.state.log)).every((member) => member === id)
  }
  return Effect.catchDefect(
    files.watch(control),
    (cause) => Effect.fail(new Fatal({ reason: "StateMachine", cause }))
  )
}
