/** Effect-returning wrappers around the remote client's command and query queues. */
import { Effect } from "effect"
import * as CommandQueue from "../src/internal/remote/client/commandQueue.ts"
import type { Read } from "../src/internal/remote/client/pendingCalls.ts"
import * as QueryQueue from "../src/internal/remote/client/queryQueue.ts"
import type { Call } from "../src/internal/remote/protocol/clientMessages.ts"

export const makeCommands = (options: CommandQueue.Options) =>
  Effect.map(
    CommandQueue.make(options),
    (add) => (call: Call, read?: Read) => Effect.callback<unknown, unknown>((resume) => add(call, resume, read))
  )

export const makeQueries = (settings: QueryQueue.Settings) =>
  Effect.map(
    QueryQueue.make(settings),
    (add) => (call: Call, options: Parameters<typeof add>[1], read?: Read) =>
      Effect.callback<unknown, unknown>((resume) => add(call, options, resume, read))
  )
