/**
 * Follows a resumable comparison of all rows in the log, so that another member can continue it.
 *
 * Tables are scanned in a fixed order, so the last range shows all progress. The ID of each range names the purpose of
 * the scan and the list of tables. If either has changed, the scan starts over.
 */
import type { Command } from "effect-raft/StateMachine"
import { hash } from "node:crypto"
import type { Contents } from "../../sqlite/hashes/rowHash.ts"
import { endsScan, isVerify, tryDecode } from "../../statements/protocol/commandCodec.ts"
import type { ControlCommand } from "../../statements/protocol/statement.ts"

const prefix = "resumable "

export interface Resumable {
  readonly idOf: (tables: Contents["tables"]) => string | undefined
  readonly last: ControlCommand<"verifyRange"> | undefined
}

export class ScanProgress {
  #last: Resumable["last"]

  beforeApply(commands: ReadonlyArray<Command>): void {
    for (const { payload } of commands) {
      const command = isVerify(payload) ? tryDecode(payload) : undefined
      if (command?.id?.startsWith(prefix) !== true || !("kind" in command) || command.kind !== "verifyRange") continue
      this.#last = endsScan(command) ? undefined : command
    }
  }

  /** The cursor may have come from the rows that the restore replaces. */
  beforeRestore(): void {
    this.#last = undefined
  }

  /** Returns the progress of the scan with this purpose, and discards that of any other. */
  select(purpose: string): Resumable {
    const start = `${prefix}${purpose} `
    if (this.#last?.id?.startsWith(start) !== true) this.#last = undefined
    return { idOf: (tables) => start + hash("sha256", JSON.stringify(tables), "base64url"), last: this.#last }
  }
}
