// Opens the dashboard of a `MockCluster` in Chromium.
import type { Browser, Page } from 'playwright-core';
import { beforeAll, expect, onTestFinished } from 'vitest';
import type { DashboardUser } from '../../src/config/features/dashboard.ts';
import { launchBrowser, logIn, newProfile } from './browser.ts';
import type { MockCluster } from './mock-cluster.ts';
import { type MockDashboard, mockUser, serveMock } from './mock-dashboard.ts';

export const USERS = [mockUser('alice', 'operator', 'secret'), mockUser('victor', 'viewer', 'secret')];

type Visit = (
  cluster: MockCluster,
  users?: readonly DashboardUser[],
) => Promise<MockDashboard & { readonly page: Page }>;

/** Starts one browser for a `describe` block. The returned function logs in as alice, in a new profile. */
export function mockVisits(): Visit {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
    return () => browser.close();
  });
  return async (cluster, users = USERS) => {
    const problems: string[] = [];
    const served = await serveMock(cluster, users);
    const profile = await newProfile(browser, problems);
    onTestFinished(async () => {
      await profile.close();
      expect([...problems, ...cluster.errors]).toEqual([]);
    });
    return { ...served, page: await logIn(profile, served.url, 'alice', 'secret') };
  };
}
