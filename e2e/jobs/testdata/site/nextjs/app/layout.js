import Image from "next/image";
import logo from "./logo.png";
import "./site.css";

export const metadata = { icons: "data:," };

export default function Layout({ children }) {
  const links = ["edited", "rare", "deleted", "private", "office"].map((name) => <a key={name} href={`/${name}`}>{name}</a>);
  return <html lang="en"><body><Image src={logo} alt="Shop" />{links}{children}</body></html>;
}
