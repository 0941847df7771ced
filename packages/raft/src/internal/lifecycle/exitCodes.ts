/** The exit codes of a process that runs a node. */
import * as Cause from "effect/Cause"
import * as Config from "effect/Config"
import * as Exit from "effect/Exit"
import * as Runtime from "effect/Runtime"
import { lasting } from "../../engine/data/Next.ts"
import { Fatal, MembershipError } from "../../RaftError.ts"
import { UnsupportedDependency } from "../../shared/Assumptions.ts"
import { StorageError } from "../../Storage.ts"

/** Effect's exit code for SIGTERM and Ctrl-C. */
const interrupted = 130

/** The shell's exit code for SIGHUP. The stop was not requested, so a supervisor should restart the process. */
export const hungUp = 129

declare const process: { readonly exitCode?: unknown } | undefined

const isHungUp = (): boolean => typeof process !== "undefined" && process.exitCode === hungUp

/** `EX_CONFIG` in `sysexits.h`. */
const needsOperator = 78

/** Whether a restart would fail in the same way. */
const isPermanent = (error: unknown): boolean => {
  if (error instanceof StorageError) {
    const { reason } = error
    // A storage reports an invalid option as a failed "configure" operation.
    return ["Corrupt", "Foreign", "UnsupportedFormat"].includes(reason._tag)
      || (reason._tag === "Failed" && reason.operation === "configure")
  }
  return error instanceof Config.ConfigError || error instanceof MembershipError ||
    error instanceof UnsupportedDependency
}

/** Whether the node stopped on purpose, and would stop again after a restart. */
export const isLasting = ({ cause }: Fatal): boolean => cause instanceof Error && cause.cause === lasting

/** The exit code for a fatal error. Log corruption gives 1, because a restarted node can determine what it lost. */
export const ofFatal = (fatal: Fatal): number => isLasting(fatal) ? needsOperator : 1

export const teardown: Runtime.Teardown = (exit, end) => {
  const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
  if (error instanceof Fatal) return end(ofFatal(error))
  if (isPermanent(error)) return end(needsOperator)
  Runtime.defaultTeardown(exit, (code) => end(code !== interrupted ? code : isHungUp() ? hungUp : 0))
}
