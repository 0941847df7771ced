/** The admission check beside members that list another service first, and so advertise commands under other names. */
import type { CommandCheck, OtherMember } from "../../../StateMachine.ts"
import { capabilitiesOf } from "../../capabilities/peerAttributes.ts"
import { firstIn } from "../../capabilities/serviceCapabilities.ts"
import * as CommandNames from "../../commands/services/commandNames.ts"
import * as CommandCompatibility from "./commandCompatibility.ts"

export const checkFor = (
  options: CommandCompatibility.Options,
  tags: CommandNames.Tags,
  others: ReadonlyArray<OtherMember>,
  agreed: ReadonlyArray<string> | undefined
): CommandCheck => {
  const recorded = firstIn(agreed ?? [])
  // Without a record, the orders must match. A node without any capability has yet to apply the start of its log.
  const mayDiffer = recorded !== undefined || agreed?.length === 0
  return CommandCompatibility.make(options, others, agreed, (member) => {
    const first = (mayDiffer ? firstIn(capabilitiesOf(member)) : undefined) ?? recorded ?? options.first
    if (first === options.first) return undefined
    const rename = CommandNames.between(tags, options.first, first)
    const ownName = CommandNames.between(tags, first, options.first)
    const commands = new Map([...options.commands].map(([name, command]) => [rename(name), command]))
    return { ...options, first, commands, ownName, nameOf: (name) => options.nameOf(ownName(name)) }
  })
}
