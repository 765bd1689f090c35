export * from '../../messaging/testing/children.js';
