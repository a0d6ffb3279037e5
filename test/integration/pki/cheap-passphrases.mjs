// A passphrase takes seconds on purpose, each time. Whoever imports this locks in no time; a file itself tells how much work opens it.
import { Encrypter } from 'age-encryption';

const { setPassphrase } = Encrypter.prototype;
Encrypter.prototype.setPassphrase = function (passphrase) {
  this.setScryptWorkFactor(4);
  setPassphrase.call(this, passphrase);
};
