// Vendure, a shop on TypeORM and node-postgres. Each request is a guest's paid order, placed through the Shop API.
import { randomInt } from 'node:crypto';
import type { Server } from './application.ts';
import { installedVendure, NODE } from './install.ts';
import { databaseModule, packageVersion, runNode } from './node-project.ts';
import { mustMatch, Service } from './service.ts';

/** As many as projects/vendure/main.mjs creates. */
const PRODUCTS = 20;
const OUTCOME = '{ ... on Order { state } ... on ErrorResult { errorCode message } }';

export const VENDURE: Server = {
  name: 'vendure',
  modes: ['session', 'pooled'],
  needsSupervisor: true,
  storedIds: `SELECT split_part(c."emailAddress", '@', 1) FROM "order" o JOIN customer c ON c.id = o."customerId"
    JOIN payment p ON p."orderId" = o.id WHERE o.state = 'PaymentSettled'`,

  async install(deployment) {
    await deployment.copyProject('vendure', await installedVendure());
    await runNode(deployment, 'main.mjs', 'install');
    return packageVersion(deployment, '@vendure/core');
  },

  async migrate(deployment) {
    await runNode(deployment, 'main.mjs', 'migrate');
  },

  async start(deployment, mode) {
    const env = await databaseModule(deployment, mode);
    return Service.start(deployment, mode, {
      command: (port) => [NODE, 'main.mjs', 'serve', `${port}`],
      env: () => env,
      open: (shop) => shop.http('/health'),
      store: placeOrder,
    });
  },
};

async function placeOrder(shop: Service, id: string): Promise<void> {
  const send = async (mutation: string, state: string): Promise<void> => {
    const answer = await shop.http('/shop-api', {
      json: { query: `mutation { ${mutation} ${OUTCOME} }` },
      cookies: id,
    });
    mustMatch(answer, new RegExp(`"state":"${state}"`));
  };
  const customer = `{ emailAddress: "${id}@example.test", firstName: "A", lastName: "Guest" }`;
  await send(`addItemToOrder(productVariantId: ${randomInt(PRODUCTS) + 1}, quantity: 1)`, 'AddingItems');
  await send(`setCustomerForOrder(input: ${customer})`, 'AddingItems');
  await send('setOrderShippingMethod(shippingMethodId: [1])', 'AddingItems');
  await send('transitionOrderToState(state: "ArrangingPayment")', 'ArrangingPayment');
  await send('addPaymentToOrder(input: { method: "card", metadata: {} })', 'PaymentSettled');
}
