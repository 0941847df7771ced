/**
 * The reason that the process exits: a one-line message and an exit code.
 *
 * Code 2 means that the arguments or the environment prevented startup, and nothing was changed. Code 1 means a
 * failure.
 */
import type { TcpOptionsError } from "@effect-raft/transport/TcpOptions"
import { type Config, Data } from "effect"
import type * as RaftConfig from "effect-raft/RaftConfig"
import type { Fatal, MembershipError } from "effect-raft/RaftError"
import type { StorageError } from "effect-raft/Storage"
import type { TransportError } from "effect-raft/Transport"
import type { ListenError } from "./Listener.ts"

/** An unreadable setting or an invalid limit. */
type ConfigError = Config.ConfigError | RaftConfig.ConfigError

export class ExitError extends Data.TaggedError("ExitError")<{ readonly line: string; readonly code: 1 | 2 }> {}

export const usageError = (line: string): ExitError => new ExitError({ line, code: 2 })

export const failure = (line: string): ExitError => new ExitError({ line, code: 1 })

const isCorruption = (error: StorageError) =>
  error.reason._tag === "Corrupt" || error.reason._tag === "UnsupportedFormat"

/** Maps a startup error or a fatal error to an exit reason. */
export const ofError = (
  error: ListenError | MembershipError | StorageError | TransportError | TcpOptionsError | ConfigError | Fatal
): ExitError => {
  const line = error.message.replaceAll("\n", " ")
  return error._tag === "Fatal" || (error._tag === "StorageError" && isCorruption(error))
    ? failure(line)
    : usageError(line)
}
