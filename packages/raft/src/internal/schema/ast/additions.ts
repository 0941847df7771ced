/**
 * What the library has added to one of its schemas that applications put in their states.
 *
 * Fingerprints and the checksums of handlers omit it, so that an upgrade of the library does not look like an edit of
 * the application. An added field must therefore be absent until a new feature level, and no command may read an added
 * index.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { partsOf } from "./schemaAst.ts"

const mark = "effect-raft/addition"

/** The schema must have no check of its own, which would take the annotation. */
export const field = <S extends Schema.Top>(schema: S) => Schema.optionalKey(schema.annotate({ [mark]: true }))

export const index = <KeyOf extends object>(keyOf: KeyOf): KeyOf => Object.assign(keyOf, { [mark]: true })

export const isAddedIndex = (keyOf: object): boolean => mark in keyOf

const isOriginal = ({ annotations }: SchemaAST.AST): boolean => annotations?.[mark] !== true

export const originalPartsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => partsOf(ast).filter(isOriginal)

export const originalNamesOf = ({ propertySignatures }: SchemaAST.Objects): ReadonlyArray<PropertyKey> =>
  propertySignatures.filter(({ type }) => isOriginal(type)).map(({ name }) => name)
