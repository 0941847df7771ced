/**
 * Gives a `HashSet` or `HashMap` of class instances the same order in every process.
 *
 * Effect hashes an instance with the methods of its class, and a function by a random number unless it implements
 * `Hash`. Effect keeps a hash that it has already computed, so such a method stays random, and no existing collection
 * loses a key.
 */
import * as Data from "effect/Data"
import * as Hash from "effect/Hash"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { partsOf, structOf } from "../../schema/ast/schemaAst.ts"
import { isHashed } from "../../schema/ast/shape.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"

/** The hash of an instance also covers the name of each method. */
const methodHash = (): number => 0

/** The methods of built-in classes stay as they are. */
const pinMethods = (prototype: object | null): void => {
  if (prototype === null || prototype === Object.prototype || prototype === Error.prototype) return
  for (const name of Reflect.ownKeys(prototype)) {
    const method: unknown = Reflect.getOwnPropertyDescriptor(prototype, name)?.value
    if (name !== "constructor" && typeof method === "function" && !Hash.isHash(method)) {
      Reflect.defineProperty(method, Hash.symbol, { value: methodHash })
    }
  }
  pinMethods(Reflect.getPrototypeOf(prototype))
}

// All classes inherit these methods, so the application may hash them before it defines a service.
pinMethods(Data.Class.prototype)
pinMethods(Data.Error.prototype)

const within = (roots: ReadonlyArray<SchemaAST.AST>): ReadonlyArray<SchemaAST.AST> => {
  const all = new Set(roots)
  for (const ast of all) for (const part of partsOf(ast)) all.add(part)
  return [...all]
}

/** Fixes the hashes of the classes that occur in the keys of these schemas' hash collections. */
export const pinKeysIn = (schemas: ReadonlyArray<SchemaAST.AST>): void => {
  const keys = within(schemas).filter(isHashed).flatMap((ast) => partsOf(ast).slice(0, 1))
  for (const ast of within(keys).filter((each) => structOf(each) !== undefined)) {
    // Only an instance reveals the class of a schema. A constructor may reject the missing fields.
    tryOr(() => pinMethods(Object.getPrototypeOf(classCodecOf(ast)?.decode({}))), undefined)
  }
}
