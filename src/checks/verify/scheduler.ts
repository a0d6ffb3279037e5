import { leadingCheck } from './leader.ts';

export const scheduler = leadingCheck('kube-scheduler', 'Schedulers are healthy and have a leader');
