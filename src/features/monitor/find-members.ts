export { type Access, findMembers, type FoundMembers, memberAt } from '../../client/members/find.ts';
export { recordField as recordIn } from '../../core/layout/fields.ts';
