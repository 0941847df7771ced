/** Decides when a command is logged in its previous version; see `CommandCheck.fallback`. */
import * as Text from "../../../shared/Text.ts"
import type { CommandCheck } from "../../../StateMachine.ts"
import { parse } from "../codec/codecs.ts"
import { previousNameOf } from "../commandVersions.ts"
import type { Operation } from "../registry.ts"

export interface Options {
  readonly commands: ReadonlyMap<string, Pick<Operation, "downgrade">>
  /** The commands that this node has applied since it started. */
  readonly used?: ReadonlySet<string> | undefined
}

export const isNeeded = (commands: Options["commands"]): boolean =>
  [...commands.values()].some(({ downgrade }) => downgrade !== undefined)

/** `isMissing` returns whether some member is known to lack a command. */
export const make = (
  { commands, used }: Options,
  isMissing: (name: string) => boolean,
  obstacle: CommandCheck["obstacle"]
): CommandCheck["fallback"] =>
  !isNeeded(commands) ? undefined : (command, hasUnknownMember) => {
    try {
      const [name, json] = parse(typeof command === "string" ? command : Text.decode(command))
      const downgrade = commands.get(name)?.downgrade
      // A version in the log shows that the rollout has finished, so an outage does not bring back the old behaviour.
      const mayBeMissing = hasUnknownMember && used?.has(name) !== true
      if (downgrade === undefined || !(mayBeMissing || isMissing(name))) return undefined
      const previous = JSON.stringify([previousNameOf(name), downgrade(json)])
      return obstacle(previous) === undefined ? Text.encode(previous) : undefined
    } catch {
      // The command is malformed, or the previous version cannot express its payload. `obstacle` decides.
      return undefined
    }
  }
