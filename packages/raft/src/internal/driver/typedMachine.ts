/** The driver's access to a node's typed services, apart from its parts. */
import type { StateMachine } from "../../StateMachine.ts"
import * as Attachment from "../primitives/attachment.ts"

export interface TypedMachine extends Pick<StateMachine["Service"], "agree" | "restore" | "snapshot"> {}

/** Attached to the `StateMachine` of a node that has typed services. */
export const typedMachine = Attachment.make<TypedMachine>("TypedMachine")
