/** Calls into a worker process that lives for one transfer. Unlike a member's workers, it is not restarted. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { TransferTasks } from "../../sqlite/transfer/tasks.ts"
import type { Args, Call, NameIn } from "../../workers/calls.ts"
import type { Role } from "../../workers/worker.ts"
import * as WorkerProcess from "../../workers/workerProcess.ts"
import { failed, SqlFileError } from "./sqlFileError.ts"

/**
 * Starts the process, which takes one call at a time. Closing the scope kills the process, and waits until it has
 * released its files.
 */
export const start = Effect.fnUntraced(function*<A>(
  role: Role,
  onEntry: (index: number) => void = () => {}
): Effect.fn.Return<Call<A, SqlFileError>, SqlFileError, Scope> {
  const exited = Deferred.makeUnsafe<string>()
  let lastId = 0
  let response = Deferred.makeUnsafe<never, SqlFileError>()
  const events: WorkerProcess.Events = {
    onMessage: (message) => {
      if (!("id" in message) || message.id !== lastId) return
      Deferred.doneUnsafe(
        response,
        "value" in message ? Effect.succeed(message.value) : Effect.fail(failed(message.thrown))
      )
    },
    onProgress: ({ entry }) => onEntry(entry),
    onExit: (cause) => void Deferred.doneUnsafe(exited, Effect.succeed(cause))
  }
  const worker = yield* Effect.acquireRelease(
    Effect.try({ try: () => WorkerProcess.start(role, events), catch: failed }),
    (worker) => Effect.andThen(Effect.sync(worker.kill), Deferred.await(exited))
  )
  const crash = Effect.flatMap(Deferred.await(exited), (cause) => failed(`the SQLite process stopped: ${cause}`))
  // The response is typed `never` here, so that it fits each return type of `Call`.
  const awaitResponse = Effect.suspend(() => Effect.raceFirst(Deferred.await(response), crash))
  const opened: Effect.Effect<void, SqlFileError> = awaitResponse
  yield* opened
  return (name, ...args) =>
    Effect.suspend(() => {
      response = Deferred.makeUnsafe()
      worker.send([{ id: ++lastId, name, args, isRepeatable: false, isSuspect: false }])
      return awaitResponse
    })
})

/** Runs a task, and returns its warnings. */
export type RunTask = <Name extends NameIn<TransferTasks>>(
  name: Name,
  ...args: Args<TransferTasks[Name]>
) => Effect.Effect<ReadonlyArray<string>, SqlFileError>

/** Starts a process for `TransferTasks`. SQLite's temporary files go next to `file`. */
export const startTasks = (file: string): Effect.Effect<RunTask, SqlFileError, Scope> =>
  Effect.map(
    start<TransferTasks>({ file, writes: false, transfers: true }),
    (call): RunTask => (name, ...args) =>
      Effect.flatMap(
        call(name, ...args),
        (result: ReturnType<TransferTasks["compact"]>) =>
          "warnings" in result ? Effect.succeed(result.warnings) : Effect.fail(new SqlFileError(result))
      )
  )
