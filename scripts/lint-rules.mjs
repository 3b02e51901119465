// The project's own rules for oxlint.

const withoutCast = (node) => (node?.type === 'TSAsExpression' ? node.expression : node);

/** `const [a, b] = [x, y]` hides two assignments in one, and with `await` it looks like `Promise.all`. */
function isPacked(target, value) {
  const list = withoutCast(value);
  if (target.type !== 'ArrayPattern' || list?.type !== 'ArrayExpression') return false;
  return !list.elements.some((element) => element?.type === 'SpreadElement');
}

const noPackedAssignment = {
  create(context) {
    const check = (node, target, value) => {
      if (isPacked(target, value)) context.report({ node, message: 'Give each assignment its own statement.' });
    };
    return {
      VariableDeclarator: (node) => check(node, node.id, node.init),
      AssignmentExpression: (node) => check(node, node.left, node.right),
    };
  },
};

export default { meta: { name: 'kornak' }, rules: { 'no-packed-assignment': noPackedAssignment } };
