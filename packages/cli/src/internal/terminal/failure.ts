/**
 * Turns errors into a sentence for people and an exit code for programs.
 *
 * @since 0.1.0
 */
import type { BackupError } from "@effect-raft/storage/Backup"
import type { NotAStorage } from "@effect-raft/storage/Inspection"
import type { RestorationError } from "@effect-raft/storage/Restoration"
import type { Failed, StorageError } from "effect-raft/Storage"
import type { CliError } from "effect/cli/CliError"
import * as Data from "effect/Data"

/**
 * An error of a command itself. Without a sentence, everything was printed already.
 *
 * @category errors
 * @since 0.1.0
 */
export class Failure extends Data.TaggedError("Failure")<{ readonly code: 1 | 2; readonly sentence?: string }> {}

/**
 * The request was refused for this reason.
 *
 * @category errors
 * @since 0.1.0
 */
export const nothingChanged = (reason: string): Failure =>
  new Failure({ code: 2, sentence: `Nothing was changed: ${reason}` })

/**
 * @category models
 * @since 0.1.0
 */
export type Any = OfBackup | RestorationError | CliError

/**
 * @category models
 * @since 0.1.0
 */
export type OfBackup = Failure | BackupError | NotAStorage | StorageError

interface Explanation {
  readonly code: 0 | 1 | 2
  /** Undefined if everything was printed already. */
  readonly sentence: string | undefined
}

/**
 * @category conversions
 * @since 0.1.0
 */
export const explain = (error: Any): Explanation => {
  switch (error._tag) {
    case "Failure":
      return { code: error.code, sentence: error.sentence }
    case "ShowHelp":
      // The errors in the arguments were printed below the help.
      return { code: error.errors.length === 0 ? 0 : 2, sentence: undefined }
    case "StorageError":
      return ofStorage(error)
    case "BackupError":
      return { code: error.reason === "Damaged" ? 1 : 2, sentence: error.message }
    default:
      return { code: 2, sentence: error.message }
  }
}

const ofStorage = ({ reason }: StorageError): Explanation => {
  if (reason._tag === "Locked") {
    return { code: 2, sentence: `Nothing was changed: ${reason.path} is in use. Stop the node that runs on it first` }
  }
  if (reason._tag !== "Failed") return { code: reason._tag === "Corrupt" ? 1 : 2, sentence: reason.message }
  const plain = refusals.get(codeOf(reason))
  return plain === undefined
    ? { code: 1, sentence: reason.message }
    : { code: 2, sentence: `${reason.path} cannot be used: ${plain}` }
}

/** Errors of the operating system that the user can correct. */
const refusals: ReadonlyMap<unknown, string> = new Map([
  ["ENOENT", "it does not exist"],
  ["ENOTDIR", "it is no directory"],
  ["EISDIR", "it is a directory"],
  ["EACCES", "this user is not allowed to"],
  ["EPERM", "this user is not allowed to"],
  ["EROFS", "nothing can be written there"],
  ["ENOSPC", "the disk is full"]
])

const codeOf = ({ cause }: Failed): unknown =>
  typeof cause === "object" && cause !== null && "code" in cause ? cause.code : undefined
