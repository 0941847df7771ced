/** The advice to return to another runtime. Workers do not import it, because it would load Effect into them. */
import * as Platform from "effect-raft/shared/Platform"
import type { Runtime } from "../../statements/protocol/statement.ts"

/** Names what to run for a runtime's SQLite version. This release does not start on an older Node. */
export const howToRun = ({ name }: Runtime): string => {
  const [, node] = /^Node (.+)/.exec(name) ?? []
  return node !== undefined && Platform.isOldNode(node) ? `${name} and ${Platform.releaseForOldNode}` : name
}
