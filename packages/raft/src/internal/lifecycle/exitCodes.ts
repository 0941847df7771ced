/** The exit codes of a program with a node. */
import * as Cause from "effect/Cause"
import * as Config from "effect/Config"
import * as Exit from "effect/Exit"
import * as Runtime from "effect/Runtime"
import { lasting } from "../../engine/data/Next.ts"
import { Fatal, MembershipError } from "../../RaftError.ts"
import { StorageError } from "../../Storage.ts"

/** What Effect makes of SIGTERM and Ctrl-C. */
const interrupted = 130

/** What a shell makes of SIGHUP. Nobody has asked the program to stay away, so it should be started again. */
export const hungUp = 129

declare const process: { readonly exitCode?: unknown } | undefined

const isHungUp = (): boolean => typeof process !== "undefined" && process.exitCode === hungUp

/** `EX_CONFIG` of `sysexits.h`. */
const needsPerson = 78

/** Whether the next start would fail in the same way. */
const isLasting = (error: unknown): boolean => {
  if (error instanceof StorageError) {
    const { reason } = error
    // A storage with an invalid option fails to configure itself.
    return ["Corrupt", "Foreign", "UnsupportedFormat"].includes(reason._tag)
      || (reason._tag === "Failed" && reason.operation === "configure")
  }
  return error instanceof Config.ConfigError || error instanceof MembershipError
}

/** The exit code of a node that has stopped itself. After damage to the log, the next start knows what was lost. */
export const ofFatal = ({ cause }: Fatal): number => cause instanceof Error && cause.cause === lasting ? needsPerson : 1

export const teardown: Runtime.Teardown = (exit, end) => {
  const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
  if (error instanceof Fatal) return end(ofFatal(error))
  if (isLasting(error)) return end(needsPerson)
  Runtime.defaultTeardown(exit, (code) => end(code !== interrupted ? code : isHungUp() ? hungUp : 0))
}
